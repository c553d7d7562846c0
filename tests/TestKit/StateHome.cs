using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;

namespace OpSync.TestKit;

/// <summary>Keeps the tokens that services generate out of the user's home directory. Child processes inherit this.</summary>
internal static class StateHome
{
    [ModuleInitializer]
    [SuppressMessage("Usage", "CA2255", Justification = "It must apply before any test starts a service.")]
    internal static void Redirect()
    {
        string directory = Path.Combine(Path.GetTempPath(), $"opsync-state-{Guid.NewGuid():n}");
        Environment.SetEnvironmentVariable("XDG_STATE_HOME", directory);
        AppDomain.CurrentDomain.ProcessExit += (_, _) =>
        {
            if (Directory.Exists(directory)) Directory.Delete(directory, recursive: true);
        };
    }
}
