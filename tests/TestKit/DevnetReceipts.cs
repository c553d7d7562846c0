using System.Text.Json.Nodes;
using OpSync.Codec.Receipts;

namespace OpSync.TestKit;

/// <summary>
/// The receipts of the recorded chain (<see cref="DevnetBlocks"/>), computed from its blocks. These contain only deposits and
/// plain transfers, whose gas follows from their data. The receipts roots in the recorded headers verify the result.
/// </summary>
public static class DevnetReceipts
{
    /// <summary>
    /// First blocks of Canyon, which added the deposit receipt version, and of Isthmus, which raised the calldata cost.
    /// </summary>
    public const int Canyon = 50, Isthmus = 300;

    private const ulong TransferGas = 21_000;

    /// <summary>
    /// Returns a block's receipts, or null if it has several deposits, because their individual gas usage was not recorded.
    /// </summary>
    public static Receipt[]? Of(int number)
    {
        JsonNode block = JsonNode.Parse(DevnetBlocks.Find($"0x{number:x}")!)!;
        JsonArray transactions = block["transactions"]!.AsArray();
        ulong[] gas = [.. transactions.Select(t => GasOf(t!, number))];
        if (gas.Count(static g => g == 0) > 1) return null;
        if (gas.Length > 0) gas[0] = Quantity(block["gasUsed"]!) - gas.Aggregate(0UL, static (sum, g) => sum + g);
        Receipt[] receipts = new Receipt[gas.Length];
        ulong used = 0;
        for (int i = 0; i < gas.Length; i++)
        {
            byte type = (byte)Quantity(transactions[i]!["type"]!);
            used += gas[i];
            receipts[i] = type == 0x7e
                ? new Receipt(type, true, used, default, Quantity(transactions[i]!["nonce"]!), number >= Canyon ? 1UL : null)
                : new Receipt(type, true, used, default);
        }

        return receipts;
    }

    /// <summary>Gas of a transfer; 0 for a deposit.</summary>
    private static ulong GasOf(JsonNode transaction, int number)
    {
        if ((string)transaction["type"]! == "0x7e") return 0;
        byte[] data = Convert.FromHexString(((string)transaction["input"]!)[2..]);
        ulong zeros = (ulong)data.Count(static b => b == 0), others = (ulong)data.Length - zeros;
        ulong lists = 0;
        foreach (JsonNode? entry in transaction["accessList"]?.AsArray() ?? [])
            lists += 2_400 + (1_900 * (ulong)entry!["storageKeys"]!.AsArray().Count);
        ulong usual = TransferGas + (4 * zeros) + (16 * others) + lists;
        return number < Isthmus ? usual : Math.Max(usual, TransferGas + (10 * (zeros + (4 * others))));
    }

    private static ulong Quantity(JsonNode value) => Convert.ToUInt64((string)value!, 16);
}
