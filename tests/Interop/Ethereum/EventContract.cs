using System.Text.Json.Nodes;

namespace OpSync.Interop.Ethereum;

/// <summary>
/// A contract on an anvil that mines on demand. Every call emits Transfer(caller, first calldata word, second calldata word).
/// </summary>
internal sealed class EventContract
{
    private const string InitCode = "0x603280600b6000396000f36020602060003760003533"
        + "7fddf252ad1be2c89b69c2b068fc378daa952ba7f163c4a11628f55a4df523b3ef60206000a300";

    private readonly Anvil _anvil;
    private readonly string[] _senders;
    private int _calls;

    private EventContract(Anvil anvil, string address, string[] senders) =>
        (_anvil, Address, _senders) = (anvil, address, senders);

    public string Address { get; }

    /// <summary>Mines the block that deploys it.</summary>
    public static async Task<EventContract> DeployAsync(Anvil anvil)
    {
        string[] senders = [.. (await anvil.CallAsync("eth_accounts")).AsArray().Take(3).Select(static a => (string)a!)];
        JsonNode deployed = await anvil.CallAsync("eth_sendTransaction", new { from = senders[0], data = InitCode });
        await anvil.CallAsync("evm_mine");
        JsonNode receipt = await anvil.CallAsync("eth_getTransactionReceipt", (string)deployed!);
        return new EventContract(anvil, (string)receipt["contractAddress"]!, senders);
    }

    /// <summary>Mines blocks with an event for each of three callers.</summary>
    /// <param name="eventPeriod">One in this many blocks has events. The others are empty.</param>
    public async Task MineAsync(int blocks, int eventPeriod = 1)
    {
        for (int block = 0; block < blocks; block++)
        {
            bool hasEvents = (block + 1) % eventPeriod == 0;
            foreach (string from in hasEvents ? _senders : [])
            {
                string data = Word($"0x{block:x}") + Word($"0x{++_calls:x}")[2..];
                await _anvil.CallAsync("eth_sendTransaction", new { from, to = Address, data, gas = "0xffff" });
            }

            await _anvil.CallAsync("evm_mine");
        }
    }

    /// <summary>Pads a value to 32 bytes for use as a topic or parameter.</summary>
    public static string Word(string hex) => $"0x{hex[2..].PadLeft(64, '0')}";
}
