import { describeOwnSchedulers } from './mixed-schedulers.ts';
import { lastRelease } from './released.ts';

describeOwnSchedulers(lastRelease);
