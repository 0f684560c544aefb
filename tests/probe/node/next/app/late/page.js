export default async function Late() {
  throw new TypeError("too late");
}
