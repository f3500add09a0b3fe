/** Whether to run the long variants too. `npm run test:long` sets the variable. */
export const isThorough = Boolean(process.env.STELLWERK_THOROUGH);
