const pay = () => fetch(process.env.PAY_URL); // pay

export async function GET() {
  await pay();
  throw new RangeError("not paid");
}
