-- Runs in each deployment, so each statement must be repeatable.
CREATE TABLE IF NOT EXISTS documents (id serial PRIMARY KEY, file uuid NOT NULL, words integer);
