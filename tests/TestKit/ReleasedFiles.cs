using System.Formats.Tar;
using System.IO.Compression;
using System.Text.Json.Nodes;

namespace OpSync.TestKit;

/// <summary>Files produced by a released version. Their README describes how each was created.</summary>
/// <param name="Commit">The commit of that version.</param>
/// <param name="Anchor">The highest recorded block, which anchors all blocks below it.</param>
internal sealed record ReleasedFiles(string Commit, string Anchor)
{
    /// <summary>The chain of the recorded blocks.</summary>
    public const string ChainId = "7735701";

    /// <summary>The release with the oldest storage formats that must still open.</summary>
    public static ReleasedFiles First { get; } =
        new("70af99e", "64:0xce4f2c2969e60b4f056985f672ca5e3d32647872ccb59ebc63662b8b29c50437");

    /// <summary>All releases whose data directory, database and export are recorded, oldest first.</summary>
    public static IReadOnlyList<ReleasedFiles> All { get; } =
    [
        First,
        new("9aee1b4", "64:0x4977dd19b596ba8f7209affcca05d18e0eeac3b8f43919e9abbca6e74f947d6d"),
        new("ae2fa5ad", "64:0x4977dd19b596ba8f7209affcca05d18e0eeac3b8f43919e9abbca6e74f947d6d"),
        new("b6754b9c", "64:0x4977dd19b596ba8f7209affcca05d18e0eeac3b8f43919e9abbca6e74f947d6d"),
        new("3a1ee15b", "64:0x4977dd19b596ba8f7209affcca05d18e0eeac3b8f43919e9abbca6e74f947d6d"),
        new("69b92daa", "64:0x4977dd19b596ba8f7209affcca05d18e0eeac3b8f43919e9abbca6e74f947d6d"),
    ];

    /// <summary>Command-line arguments that select the chain.</summary>
    public string[] Names => ["--rollup", PathOf("rollup.json")];

    public static ReleasedFiles Of(string commit) => All.Single(r => r.Commit == commit);

    /// <summary>Returns the path of a file of the recorded public surface, which only the last release has.</summary>
    public static string SurfaceFile(string name) => Path.Combine(
        Directory.GetDirectories(RepositoryRoot.Combine("tests/Vectors/released"), "surface", SearchOption.AllDirectories)
            .Single(),
        name);

    public string PathOf(string name) => RepositoryRoot.Combine("tests/Vectors/released", Commit, name);

    /// <summary>Extracts a recorded directory.</summary>
    public async Task ExtractAsync(string archive, string directory, CancellationToken cancellationToken)
    {
        Directory.CreateDirectory(directory);
        await using GZipStream unpacked = new(File.OpenRead(PathOf(archive)), CompressionMode.Decompress);
        await TarFile.ExtractToDirectoryAsync(unpacked, directory, overwriteFiles: false, cancellationToken);
    }

    /// <summary>Unpacks one recorded file.</summary>
    public async Task UnpackAsync(string packed, string file, CancellationToken cancellationToken)
    {
        await using GZipStream unpacked = new(File.OpenRead(PathOf(packed)), CompressionMode.Decompress);
        await using FileStream target = File.Create(file);
        await unpacked.CopyToAsync(target, cancellationToken);
    }

    /// <summary>Returns the released version's responses for the same data.</summary>
    public async Task<JsonNode> AnswersAsync(string name, CancellationToken cancellationToken) =>
        JsonNode.Parse(await File.ReadAllTextAsync(PathOf(name), cancellationToken))!;
}
