using System.Text.Json;
using OpSync.Codec.Primitives;
using OpSync.Codec.Receipts;
using OpSync.TestKit;

namespace OpSync.Bench.Processes.ManyChains;

/// <summary>Receipts with one log each, like those of token transfers. All blocks of a chain share them.</summary>
internal sealed record StubReceipts(byte[] Json, Hash32 Root)
{
    public static StubReceipts Create(int count)
    {
        Random random = new(count);
        byte[] json = JsonSerializer.SerializeToUtf8Bytes(Enumerable.Range(1, count).Select(index => new
        {
            type = "0x2",
            status = "0x1",
            cumulativeGasUsed = $"0x{21_000 * index:x}",
            logs = new[] { new { address = Hex(20), data = Hex(32), topics = new[] { Hex(32), Hex(32), Hex(32) } } },
        }));
        Receipt[] receipts = ReceiptResults.Read(json);
        return new StubReceipts(json, ReceiptList.ComputeRoot(receipts, hasNonces: true));

        string Hex(int bytes) => $"0x{random.GetHexString(2 * bytes, lowercase: true)}";
    }
}
