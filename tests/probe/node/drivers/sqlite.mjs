import { inRequest, print } from "../requests.mjs";

const driver = await import(process.argv[2]);
const database = new (driver.DatabaseSync ?? driver.default)(":memory:");
const statement = database.prepare("SELECT ? AS same");

await inRequest("/", () => {
  print(["secret", "secret", "other"].map((value) => statement.get(value))); // calls: 3 × SELECT
  print(database.prepare("SELECT 'secret' UNION SELECT 'b'").all()); // calls: SELECT
  database.exec("CREATE TABLE book (id PRIMARY KEY)"); // calls: CREATE
  for (const text of ["INSERT INTO book VALUES (1), (1)", "SELECT * FROM absent"]) {
    try {
      database.prepare(text).run(); // calls: INSERT failed; SELECT failed
    } catch (error) {
      print(error);
    }
  }
  print([...database.prepare("SELECT 1").iterate()]); // calls: SELECT
});
