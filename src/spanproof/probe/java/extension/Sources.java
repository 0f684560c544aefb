package spanproof.extension;

import java.io.File;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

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

  /** Returns null for the class of a library, and for one that was generated. */
  static Source find(String className, String fileName) {
    String packageName = className.substring(0, className.lastIndexOf('.') + 1);
    for (Source folder : foldersByPackage.computeIfAbsent(packageName, Sources::listFolders)) {
      File file = new File(folder.path, fileName);
      if (file.isFile()) {
        return new Source(file, folder.isTest);
      }
    }
    return null;
  }

  /** Likewise, for a class that is not loaded yet: its file has the name of its outermost class. */
  static Source find(String className) {
    String own = className.substring(className.lastIndexOf('.') + 1);
    return find(className, own.split("\\$", 2)[0] + ".java");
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
