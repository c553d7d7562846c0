using OpSync.Libp2p.Identity;
using OpSync.Storage;

namespace OpSync.Hosting;

/// <summary>
/// Loads a process's libp2p identity from the specified key file, or from one generated in the data directory on first use.
/// </summary>
internal static class IdentityFile
{
    public const string DefaultName = DataPaths.KeyName;

    public static PeerIdentity Load(string path) => PeerIdentity.TryLoad(path, out PeerIdentity? identity, out KeyFileFault fault)
        ? identity
        : throw new UsageException(
            $"The key file '{path}' cannot be used: {Explain(path, fault)}. Create one with 'opsync key new --out FILE'.");

    public static PeerIdentity LoadOrCreate(string path)
    {
        if (Path.Exists(path)) return Load(path);
        PeerIdentity identity = PeerIdentity.Create(KeyType.Secp256k1);
        Save(path, identity);
        return identity;
    }

    /// <summary>Writes a key durably to a new file that only its owner may read. The key decrypts the stored secrets.</summary>
    /// <exception cref="IOException">The file exists, or could not be written.</exception>
    public static void Save(string path, PeerIdentity identity) => AtomicFile.CreatePrivate(path, identity.ExportKeyFile());

    private static string Explain(string path, KeyFileFault fault) => fault switch
    {
        KeyFileFault.NotFound => "it does not exist",
        KeyFileFault.Unreadable when Directory.Exists(path) => "it is a directory, not a file",
        KeyFileFault.Unreadable => "it cannot be read, or is longer than any key",
        KeyFileFault.UnsupportedType => "its key is neither secp256k1 nor Ed25519",
        _ => "it holds neither 64 hex digits nor a private key of libp2p in base64",
    };
}
