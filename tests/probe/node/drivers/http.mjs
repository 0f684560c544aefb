import { once } from "node:events";
import { createServer, get, request } from "node:http";
import axios from "axios";
import { inRequest, print } from "../requests.mjs";

const server = createServer(({ url }, response) => {
  if (url === "/cut") response.destroy();
  else if (url === "/endless") response.write("begun");
  else response.writeHead(url === "/absent" ? 404 : 200).end("answer");
});
await once(server.listen(0, "127.0.0.1"), "listening");
const home = `http://127.0.0.1:${server.address().port}`;
const post = () => fetch(`${home}/?token=secret`, { method: "POST", body: "secret" }); // calls: 2 × POST

await inRequest("/", async () => {
  for (const response of await Promise.all([post(), post()])) print(await response.text());
  print((await fetch(`${home}/absent`)).status); // calls: GET failed
  await fetch(`${home}/cut`).catch(print); // calls: GET failed
  for (const name of ["AbortError", "TimeoutError"]) {
    const controller = new AbortController(); // `AbortSignal.timeout` has the second reason
    const { signal } = controller;
    const begun = await fetch(`${home}/endless`, { signal }); // calls: GET; GET failed
    controller.abort(new DOMException("enough", name));
    await begun.text().catch(print);
  }
  const [response] = await once(get(home, { auth: "me:secret" }), "response"); // calls: GET
  await once(response.resume(), "end");
  await once(request(`${home}/cut`, { method: "PUT" }).end(), "response").catch(print); // calls: PUT failed
  const answer = axios.get(home, { proxy: false }); // calls: GET
  print((await answer).data);
});
server.close();
server.closeAllConnections();
