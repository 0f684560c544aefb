package spanproof.extension;

import java.io.IOException;
import java.io.InputStream;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import net.bytebuddy.utility.OpenedClassReader;
import org.objectweb.asm.ClassReader;
import org.objectweb.asm.ClassVisitor;
import org.objectweb.asm.Label;
import org.objectweb.asm.MethodVisitor;
import org.objectweb.asm.Opcodes;

/**
 * The lines of a class that are inside a `for`, a `while` or a `do`.
 *
 * <p>A loop is a jump back, and holds the lines between the jump and its target. Source: The Java
 * Virtual Machine Specification, 3.2 and 4.7.12 (`LineNumberTable`).
 */
final class Loops {
  /** By method and line. A lambda may share its line with a loop that it is no part of. */
  private final Map<String, Map<Integer, Integer>> loops = new HashMap<>();

  private final Set<String> bridges = new HashSet<>();

  private Loops() {}

  /** A class whose file cannot be read has none. */
  static Loops read(Class<?> type) {
    Loops found = new Loops();
    String name = "/" + type.getName().replace('.', '/') + ".class";
    try (InputStream file = type.getResourceAsStream(name)) {
      if (file != null) {
        ClassReader reader = OpenedClassReader.of(file.readAllBytes(), true);
        reader.accept(found.new Methods(), ClassReader.SKIP_FRAMES);
      }
    } catch (IOException | RuntimeException unreadable) {
      found.loops.clear(); // a build may be writing it
    }
    return found;
  }

  /** Returns the line of the innermost loop around this line, or 0. */
  int find(String method, int line) {
    int head = loops.getOrDefault(method, Map.of()).getOrDefault(line, 0);
    return head <= line ? head : 0; // Kotlin numbers what it inlines beyond the end of the file
  }

  /** The compiler gives the methods that it adds for generics the line of their class. */
  boolean isBridge(String method, int line) {
    return bridges.contains(method + ":" + line);
  }

  private final class Methods extends ClassVisitor {
    Methods() {
      super(OpenedClassReader.ASM_API);
    }

    @Override
    public MethodVisitor visitMethod(
        int access, String name, String descriptor, String signature, String[] exceptions) {
      if ((access & Opcodes.ACC_BRIDGE) != 0) {
        return new Bridge(name);
      }
      return new Jumps(loops.computeIfAbsent(name, unused -> new HashMap<>()));
    }
  }

  private final class Bridge extends MethodVisitor {
    private final String method;

    Bridge(String method) {
      super(OpenedClassReader.ASM_API);
      this.method = method;
    }

    @Override
    public void visitLineNumber(int line, Label start) {
      bridges.add(method + ":" + line);
    }
  }

  private static final class Jumps extends MethodVisitor {
    private final Map<Integer, Integer> loopByLine;
    private final List<Integer> lines = new ArrayList<>(); // in the order of the code
    private final Map<Label, Integer> firstLines = new HashMap<>(); // their indexes, by label
    private final Set<Label> startsOfLines = new HashSet<>();

    Jumps(Map<Integer, Integer> loopByLine) {
      super(OpenedClassReader.ASM_API);
      this.loopByLine = loopByLine;
    }

    @Override
    public void visitLabel(Label label) {
      firstLines.put(label, lines.size() - 1);
    }

    @Override
    public void visitLineNumber(int line, Label start) {
      firstLines.put(start, lines.size());
      startsOfLines.add(start);
      lines.add(line);
    }

    /** An inner loop jumps back before the outer one does, so it keeps its lines. */
    @Override
    public void visitJumpInsn(int opcode, Label target) {
      int first = firstLines.getOrDefault(target, -1);
      if (first < 0) {
        return;
      }
      List<Integer> inside = lines.subList(first, lines.size());
      int head = inside.get(0);
      // The head of a `for` begins before the loop does, and selects its items only once.
      boolean skipsHead =
          !startsOfLines.contains(target) && inside.stream().anyMatch(line -> line != head);
      for (int line : inside) {
        if (line != head || !skipsHead) {
          loopByLine.putIfAbsent(line, head);
        }
      }
    }
  }
}
