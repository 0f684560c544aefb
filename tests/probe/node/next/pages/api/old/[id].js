export default function answer() {
  throw new TypeError("too old");
}
