import { createServer } from 'node:http';

/** `answer` takes a request, and returns a status and a text. */
export function serve(port, answer) {
  const server = createServer(async (request, response) => {
    const [status, text] = await answer(request).catch((error) => {
      process.stderr.write(`${error.message}\n`);
      return [503, 'Try again later\n'];
    });
    response.writeHead(status, { 'content-type': 'text/plain; charset=utf-8' }).end(text);
  });
  server.listen(port, () => process.stdout.write(`listening on port ${port}\n`));
  process.on('SIGTERM', () => server.close());
}
