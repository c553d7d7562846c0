using System.Text.Json;
using OpSync.Codec.Primitives;
using OpSync.Codec.Secp256k1;
using OpSync.TestKit;

namespace OpSync.Devp2p.Tests.Rlpx;

/// <summary>The handshake that EIP-8 publishes.</summary>
internal static class Eip8
{
    private static readonly Dictionary<string, string> Values = JsonSerializer.Deserialize<Dictionary<string, string>>(
        File.ReadAllText(RepositoryRoot.Combine("tests", "Vectors", "rlpx", "eip-8.json")))!;

    public static byte[] Bytes(string name) => Convert.FromHexString(Values[name]);

    public static Hash32 Hash(string name) => new(Bytes(name));

    public static NodeKey Key(string name) =>
        NodeKey.TryCreate(Bytes(name), out NodeKey? key) ? key : throw new InvalidDataException(name);
}
