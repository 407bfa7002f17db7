// Connects with postgres.js to the URL on standard input, and prints the current user.
import { readFileSync } from "node:fs";
import postgres from "postgres";

const sql = postgres(readFileSync(0, "utf8"));
console.log((await sql`SELECT current_user`)[0].current_user);
await sql.end();
