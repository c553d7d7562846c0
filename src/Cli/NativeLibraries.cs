using System.Collections.Concurrent;
using System.Reflection;
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace OpSync.Cli;

/// <summary>Loads from memory the native libraries embedded in the single-file Linux build.</summary>
/// <remarks>
/// The runtime would extract them under the home directory before the program starts, but a service user has no home directory
/// and the file system may be read-only.
/// </remarks>
internal static partial class NativeLibraries
{
    private const string Folder = "native/";

    private static readonly Assembly Own = typeof(NativeLibraries).Assembly;

    /// <summary>The runtime asks again for each function of a library.</summary>
    private static readonly ConcurrentDictionary<string, nint> Loaded = new();

    /// <summary>The assemblies that import one of the libraries.</summary>
    private static readonly string[] Importers = ["OpSync.Codec", "Geralt", "SQLitePCLRaw.provider.e_sqlite3"];

    /// <summary>Loads the libraries on demand. Each takes precedence over the system's copy, which may be too old.</summary>
    public static void Provide()
    {
        // Other builds have the libraries as files, which the runtime finds first.
        if (!Array.Exists(Own.GetManifestResourceNames(), static n => n.StartsWith(Folder, StringComparison.Ordinal))) return;
        foreach (string importer in Importers)
            NativeLibrary.SetDllImportResolver(Assembly.Load(importer), static (name, _, _) => Loaded.GetOrAdd(name, Load));
    }

    private static nint Load(string name)
    {
        string file = name.StartsWith("lib", StringComparison.Ordinal) ? name : "lib" + name;
        if (!file.EndsWith(".so", StringComparison.Ordinal)) file += ".so";
        using Stream? library = Own.GetManifestResourceStream(Folder + file);
        if (library is null) return 0;
        int memory = CreateMemoryFile(file, 0);
        if (memory < 0) throw new IOException($"There is no memory for {file}: {Marshal.GetLastPInvokeErrorMessage()}.");

        // Keep the descriptor open: debuggers and later loads find the library by this path.
        using FileStream target = new(new SafeFileHandle(memory, ownsHandle: false), FileAccess.Write);
        library.CopyTo(target);
        target.Flush();
        return NativeLibrary.Load($"/proc/self/fd/{memory}");
    }

    [LibraryImport("libc", EntryPoint = "memfd_create", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int CreateMemoryFile(string name, uint flags);
}
