using System.Collections.Concurrent;
using System.Reflection;
using System.Runtime.InteropServices;
using System.Runtime.Loader;
using Microsoft.Win32.SafeHandles;

namespace OpSync.Cli;

/// <summary>Loads from memory the native libraries embedded in the single-file Linux build.</summary>
/// <remarks>
/// The runtime would extract them under the home directory before the program starts, but a service user has no home directory
/// and the file system may be read-only.
/// </remarks>
internal static partial class NativeLibraries
{
    /// <summary>The runtime asks again for each assembly that uses a library.</summary>
    private static readonly ConcurrentDictionary<string, nint> Loaded = new();

    /// <summary>
    /// Registers a resolver that loads the libraries on demand. Libraries next to the executable take precedence.
    /// </summary>
    public static void Provide() =>
        AssemblyLoadContext.Default.ResolvingUnmanagedDll += static (_, name) => Loaded.GetOrAdd(name, Load);

    private static nint Load(string name)
    {
        string file = name.StartsWith("lib", StringComparison.Ordinal) ? name : "lib" + name;
        if (!file.EndsWith(".so", StringComparison.Ordinal)) file += ".so";
        using Stream? library = Assembly.GetExecutingAssembly().GetManifestResourceStream("native/" + file);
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
