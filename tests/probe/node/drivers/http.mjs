import { once } from "node:events";
import { createServer, get, request } from "node:http";
import axios from "axios";
import { inRequest, print } from "../requests.mjs";

const server = createServer(({ url }, response) => {
  if (url === "/cut") response.destroy();
  else response.writeHead(url === "/absent" ? 404 : 200).end("answer");
});
await once(server.listen(0, "127.0.0.1"), "listening");
const home = `http://127.0.0.1:${server.address().port}`;
const post = () => fetch(`${home}/?token=secret`, { method: "POST", body: "secret" }); // calls: 2 × POST

await inRequest("/", async () => {
  for (const response of await Promise.all([post(), post()])) print(await response.text());
  print((await fetch(`${home}/absent`)).status); // calls: GET failed
  await fetch(`${home}/cut`).catch(print); // calls: GET failed
  const [response] = await once(get(home, { auth: "me:secret" }), "response"); // calls: GET
  await once(response.resume(), "end");
  await once(request(`${home}/cut`, { method: "PUT" }).end(), "response").catch(print); // calls: PUT failed
  const answer = axios.get(home, { proxy: false }); // calls: GET
  print((await answer).data);
});
server.close();
server.closeAllConnections();
