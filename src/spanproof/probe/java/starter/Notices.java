package spanproof.starter;

import java.io.File;
import java.io.FileNotFoundException;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.locks.LockSupport;

/** Tells `dev` what happens in this JVM. serve/dev/spool.py describes the lines. */
public final class Notices {
  /** No request passes through this file, so `dev` needs no process id in its name. */
  private static final String FILE = "0-" + Long.toHexString(System.nanoTime()) + ".jsonl";

  private Notices() {}

  public static void reportStart() {
    write("started", "Java");
  }

  public static void remark(String sentence) {
    write("remark", sentence);
  }

  /** The verdict is then unknown. */
  public static void reportUnseen(String sentence) {
    write("unseen", sentence);
  }

  /** The same, and `dev` gives this help if no span arrives. */
  public static void reportObstacle(String sentence, String remedy) {
    append(formatField("obstacle", sentence) + "," + formatField("remedy", remedy));
  }

  public static void reportAgentAlone(String cause) {
    write("withoutExtension", cause);
  }

  private static void write(String key, String text) {
    append(formatField(key, text));
  }

  private static String formatField(String key, String text) {
    StringBuilder line = new StringBuilder("\"").append(key).append("\":\"");
    for (char letter : text.toCharArray()) {
      line.append(letter == '"' || letter == '\\' ? "\\" : "").append(letter < ' ' ? ' ' : letter);
    }
    return line.append('"').toString();
  }

  private static void append(String fields) {
    File file = new File(System.getenv("SPANPROOF_SPOOL"), FILE);
    try (OutputStream stream = open(file)) {
      stream.write(("{" + fields + "}\n").getBytes(StandardCharsets.UTF_8));
    } catch (IOException gone) {
      // `dev` has ended, or the disk is full. Neither is the application's concern.
    }
  }

  /** Windows refuses the file while `dev` renames it. */
  private static OutputStream open(File file) throws IOException {
    for (int left = File.separatorChar == '\\' ? 200 : 0; ; left--) {
      try {
        return new FileOutputStream(file, true);
      } catch (FileNotFoundException refused) {
        if (left == 0 || !file.getParentFile().isDirectory()) {
          throw refused;
        }
        LockSupport.parkNanos(5_000_000);
      }
    }
  }
}
