import type { Check } from '../../agent/problems/model/facts.ts';
import { appSiteFindings } from './problems/app-sites.ts';
import { datacenterFindings } from './problems/links.ts';
import { standbyFindings } from './problems/standby.ts';

export const checks: readonly Check[] = [datacenterFindings, appSiteFindings, standbyFindings];
