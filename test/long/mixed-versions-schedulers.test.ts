import { describeOwnSchedulers } from '../system/upgrade/mixed-schedulers.ts';

describeOwnSchedulers('0.3.0');
describeOwnSchedulers('0.2.0');
