using System.Globalization;
using System.Text.Json;
using OpSync.Devp2p.Eth;
using OpSync.Devp2p.Records;
using OpSync.PeerKit;

namespace OpSync.Interop.Rlpx;

/// <summary>An ethereumjs execution client with the recorded chain. See <c>peer.mjs</c>.</summary>
internal static class EthereumJs
{
    /// <param name="chain">File with its blocks.</param>
    /// <param name="serves">Whether it serves the blocks.</param>
    /// <param name="receipts">File with the receipts to serve, by block, in eth/69 format.</param>
    public static Task<JsPeer> StartAsync(string chain, bool serves, string? receipts = null)
    {
        ServedBlockRange held = DevnetFile.Blocks.Served;
        EthChain own = DevnetFile.Genesis.Chain;
        ForkId forkId = own.Forks.At(held.Last, held.LastTimestamp);
        object[] status =
        [
            Quantity(69), Quantity(own.NetworkId), own.Forks.Genesis.ToString(),
            new[] { $"0x{forkId.Hash:x8}", Quantity(forkId.Next) }, Quantity(0), Quantity(held.Last), held.LastHash.ToString(),
        ];
        return JsPeer.StartAsync(JsonSerializer.Serialize(new { chain, status, serves, receipts }), "Rlpx");
    }

    /// <summary>RLP encodes integers without leading zeros, and zero as an empty byte string.</summary>
    private static string Quantity(ulong value)
    {
        string digits = value == 0 ? "" : value.ToString("x", CultureInfo.InvariantCulture);
        return "0x" + (digits.Length % 2 == 0 ? digits : "0" + digits);
    }
}
