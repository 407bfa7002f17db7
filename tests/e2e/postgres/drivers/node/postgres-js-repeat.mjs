// Repeats a query with postgres.js on the URL on standard input. Arguments: [OPTION JSON].
import { readFileSync } from "node:fs";
import postgres from "postgres";

const [option, value] = process.argv.slice(2);
const sql = postgres(readFileSync(0, "utf8"), option ? { [option]: JSON.parse(value) } : {});
for (const number of [0, 1, 2]) {
  // Outside a transaction, the driver prepares a lost statement again.
  const [row] = await sql.begin((transaction) => transaction`SELECT ${number}::int AS result`);
  console.log(row.result);
}
await sql.end();
