// Keeps no data, so any number of instances can run.
import { serve } from './serve.mjs';
import { redis, sql } from './stores.mjs';

serve(8000, async (request) => {
  switch (`${request.method} ${request.url}`) {
    case 'GET /documents':
      return [200, await sql("SELECT id || ': ' || coalesce(words || ' words', 'waiting') FROM documents ORDER BY id")];
    case 'GET /total':
      return [200, await redis('INCRBY', 'total', '0')];
    case 'POST /documents':
      return request.headers.authorization === `Bearer ${process.env.UPLOAD_TOKEN}`
        ? forward(request)
        : [401, 'Wrong token\n'];
    default:
      return [200, 'Hello from the word counter\n'];
  }
});

async function forward(request) {
  const answer = await fetch('http://uploads:8001/', { method: 'POST', body: request, duplex: 'half' });
  return [answer.status, await answer.text()];
}
