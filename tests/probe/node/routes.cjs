// A server without a database. /exit ends the process.

module.exports = (express) => {
  const books = express.Router();
  books.get("/:id", (_, response) => response.send("a book"));
  let waiting;
  books.get("/:id/slow", async (_, response) => {
    await fetch(`http://127.0.0.1:${server.address().port}/books/1`).then((one) => one.text());
    waiting = response.on("close", () => console.log("closed"));
    console.log("waiting");
  });
  const app = express();
  app.get("/answer", (_, response) => waiting.send("late") && response.send("done"));
  app.use("/books", books);
  app.get("/broken", (_request, response) => response.sendStatus(503));
  app.get("/exit", (_, response) => {
    response.send("bye");
    process.exit(7);
  });
  const server = app.listen(0, "127.0.0.1", () => console.log(server.address().port));
};
