import java.net.HttpURLConnection;
import java.net.URI;
import java.util.List;
import java.util.function.Consumer;

/** Each call asks for the path of its case. `loop` marks the line that is to be its loop. */
public class Frames implements Consumer<String> {
  static final List<String> ITEMS = List.of("a", "b");
  static String server;

  public static void main(String[] arguments) {
    server = arguments[0];
    call("plain");
    for (String item : callForItems("head")) { // loop: each
      call("each");
      int n = 0;
      while (n++ < 2) { // loop: nested
        call("nested");
      }
    }
    int n = 0;
    do {
      call("do"); // loop: do
    } while (n++ < 2);
    for (int i = 0; i < 2; i++) call("one-line"); // loop: one-line
    ITEMS.forEach(
        item -> {
          call("lambda"); // loop: lambda
        });
    List.of("reference").forEach(Frames::call); // loop: reference
    try {
      call("try");
    } finally {
      call("finally");
    }
    Consumer<String> generic = new Frames();
    generic.accept("bridge"); // caller: bridge
  }

  @Override
  public void accept(String path) {
    call(path);
  }

  static List<String> callForItems(String path) {
    call(path);
    return ITEMS;
  }

  static void call(String path) {
    try {
      ((HttpURLConnection) URI.create(server + path).toURL().openConnection()).getResponseCode();
    } catch (java.io.IOException error) {
      throw new IllegalStateException(error);
    }
  }
}
