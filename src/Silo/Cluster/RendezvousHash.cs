using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;

namespace OpSync.Silo.Cluster;

/// <summary>Assigns a key to the silo with the highest weight. When a silo joins or leaves, only its share moves.</summary>
internal static class RendezvousHash
{
    /// <remarks>All versions must agree on the weights, or nodes would move back and forth during a rolling upgrade.</remarks>
    public static ulong WeightOf(string key, string siloName) =>
        BinaryPrimitives.ReadUInt64LittleEndian(SHA256.HashData(Encoding.UTF8.GetBytes($"{siloName} {key}")));
}
