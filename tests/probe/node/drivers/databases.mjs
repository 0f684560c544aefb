import { inRequest, print } from "../requests.mjs";

const driver = await import(process.argv[2]);
const open = (file) => new (driver.DatabaseSync ?? driver.default)(file);
const databases = ["a.db", "b.db", "a.db", ":memory:", ":memory:"].map(open);

await inRequest("/", () => {
  print(databases.map((database) => database.prepare("SELECT 1").get()));
  databases[0].close();
  try {
    databases[0].exec("SELECT 1");
  } catch (error) {
    print(error);
  }
});
