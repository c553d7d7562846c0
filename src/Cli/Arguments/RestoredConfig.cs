namespace OpSync.Cli.Arguments;

/// <summary>Locates the configuration that <c>opsync restore</c> puts into a data directory.</summary>
internal static class RestoredConfig
{
    public const string Directory = "configuration";

    /// <summary>Returns the restored configuration file, or null if there is none.</summary>
    public static string? Find(string dataDir)
    {
        string file = Path.GetFullPath(Path.Combine(dataDir, Directory, AmbientConfig.DefaultFile));
        return File.Exists(file) ? file : null;
    }
}
