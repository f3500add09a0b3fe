import { createServer } from 'node:http';
import { hostname } from 'node:os';

const server = createServer((_request, response) => {
  response.setHeader('content-type', 'text/html; charset=utf-8');
  response.end(`<!doctype html>
<title>Node.js</title>
<link rel="stylesheet" href="/assets/style.css">
<h1>Hello from ${hostname()}</h1>
`);
});

// Stellwerk detects the port.
server.listen(3000, () => process.stdout.write('listening on port 3000\n'));
process.on('SIGTERM', () => server.close());
