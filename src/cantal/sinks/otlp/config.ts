import { type RecordOf, record } from '../../../config/record.ts';
import { pushFields } from '../push/config.ts';

/**
 * The content of `NAME.otlp.yaml`: a receiver of OpenTelemetry's protocol over HTTP, usually at `…:4318/v1/metrics`.
 */
export const otlpSchema = record('otlp config', pushFields);

export type OtlpConfig = RecordOf<(typeof otlpSchema)['fields']>;
