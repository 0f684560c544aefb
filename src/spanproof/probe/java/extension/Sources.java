package spanproof.extension;

import java.io.File;
import java.security.CodeSource;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;

/**
 * Finds the source file of a class. A class is the application's if it has one.
 *
 * <p>No list of libraries could tell that: an application may live in `org.springframework`.
 * serve/dev/java/sources.py finds the folders.
 */
final class Sources {
  /** A file that exists. */
  static final class Source {
    final String path;
    final boolean isTest;

    private Source(File file, boolean isTest) {
      this.path = file.getPath();
      this.isTest = isTest;
    }
  }

  private static final List<Source> ROOTS = new ArrayList<>();
  private static final Map<String, List<Source>> foldersByPackage = new ConcurrentHashMap<>();

  static {
    addRoots("SPANPROOF_JAVA_SOURCES", false);
    addRoots("SPANPROOF_JAVA_TESTS", true);
  }

  private Sources() {}

  private static void addRoots(String variable, boolean areTests) {
    for (String root : System.getenv().getOrDefault(variable, "").split("\n")) {
      if (!root.isEmpty()) {
        ROOTS.add(new Source(new File(root), areTests));
      }
    }
  }

  /**
   * Returns null for the class of a library, and for one that was generated.
   *
   * <p>If several modules have the file, it is the one that lies nearest to the compiled class.
   */
  static Source find(Class<?> type, String fileName) {
    List<Source> files = listFiles(type.getName(), fileName);
    CodeSource code = files.size() > 1 ? type.getProtectionDomain().getCodeSource() : null;
    String compiled = code == null ? "" : String.valueOf(code.getLocation());
    Comparator<Source> byNearness = Comparator.comparingInt(file -> countShared(file, compiled));
    return files.stream().max(byNearness).orElse(null);
  }

  private static int countShared(Source file, String compiled) {
    String path = new File(file.path).toURI().getRawPath();
    int end = path.length();
    while (end > 0 && !compiled.contains(path.substring(0, end))) {
      end = path.lastIndexOf('/', end - 2) + 1;
    }
    return end;
  }

  /** For a class that is not loaded yet, whose file has the name of its outermost class. */
  static boolean exists(String className, boolean isTest) {
    String own = className.substring(className.lastIndexOf('.') + 1).split("\\$", 2)[0];
    return Stream.of(own + ".java", own + ".kt")
        .flatMap(name -> listFiles(className, name).stream())
        .anyMatch(file -> file.isTest == isTest);
  }

  private static List<Source> listFiles(String className, String fileName) {
    String packageName = className.substring(0, className.lastIndexOf('.') + 1);
    List<Source> files = new ArrayList<>();
    for (Source folder : foldersByPackage.computeIfAbsent(packageName, Sources::listFolders)) {
      File file = new File(folder.path, fileName);
      if (file.isFile()) {
        files.add(new Source(file, folder.isTest));
      }
    }
    return files;
  }

  /** An edit may have added a package. */
  static void forget() {
    foldersByPackage.clear();
  }

  private static List<Source> listFolders(String packageName) {
    List<Source> folders = new ArrayList<>();
    for (Source root : ROOTS) {
      File folder = new File(root.path, packageName.replace('.', File.separatorChar));
      if (folder.isDirectory()) {
        folders.add(new Source(folder, root.isTest));
      }
    }
    return folders;
  }
}
