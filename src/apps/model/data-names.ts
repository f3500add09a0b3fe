// The names by which files and folders with data can be recognised.

const dataName =
  /(?:^|[-_.])(?:(?:pg|app|user|db)?data|db|database|storage|uploads?|media|files|attachments|backups?|downloads?|export|consume|logs?|cache|state|library|letsencrypt|wp-content)$/i;
const dataPlace = /^\/(?:var\/lib\/[^/]+|bitnami(?:\/[^/]+)?)$/;
const serverFile = /^(?:PG_VERSION|ibdata1|aria_log_control|WiredTiger|appendonlydir|mnesia|\.minio\.sys|wp-includes)$/;
const singleDatabase = /^(?:dump\.rdb|appendonly\.aof|.*\.(?:db|sqlite3?|mdb)(?:-wal)?)$/;

/** Of a folder. */
export function isDataName(name: string): boolean {
  return dataName.test(name);
}

/** A path in a container. */
export function isDataPlace(path: string): boolean {
  return dataPlace.test(path);
}

/** A file or folder of a database. */
export function isDatabaseFile(name: string): boolean {
  return isServerFile(name) || singleDatabase.test(name);
}

/** It marks the data folder of a server, whose other files have no telling names. */
export function isServerFile(name: string): boolean {
  return serverFile.test(name);
}
