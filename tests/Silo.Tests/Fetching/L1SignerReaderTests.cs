using System.Text;
using OpSync.Contracts.Heads;
using OpSync.Modules.Heads.Polling;
using OpSync.Silo.Http;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Silo.Tests.Fetching;

/// <summary>Reads the block signer from a scripted L1 endpoint.</summary>
public sealed class L1SignerReaderTests
{
    private string _lastRequest = "";

    [Theory]
    [InlineData(
        "0x000000000000000000000000eb4665750b1382df4aebf49e04b429aaac4d9929", "0xeb4665750b1382df4aebf49e04b429aaac4d9929")]
    [InlineData("0xeb4665750b1382df4aebf49e04b429aaac4d9929", "0xeb4665750b1382df4aebf49e04b429aaac4d9929")]
    [InlineData("0x0000000000000000000000000000000000000000000000000000000000000000", null)]
    [InlineData("0x010000000000000000000000eb4665750b1382df4aebf49e04b429aaac4d9929", null)]
    [InlineData("0x", null)]
    [InlineData("no", null)]
    public async Task Signer_is_read_from_the_L1_storage_slot_and_a_zero_or_malformed_value_is_a_problem(
        string slot, string? signer)
    {
        (SignerUpdate update, CallProblem? problem) = await ReadAsync(slot, TimeSpan.FromSeconds(12));
        Assert.Equal(signer, update.Signer);
        Assert.Equal(signer is null, problem is not null);
        Assert.Equal(signer is null, update.L1Time is null);
        Assert.Contains("eth_getStorageAt", _lastRequest, StringComparison.Ordinal);
        Assert.Contains("\"0x2a\"]", _lastRequest, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Signer_of_a_stale_L1_state_is_ignored()
    {
        (SignerUpdate update, CallProblem? problem) =
            await ReadAsync("0xeb4665750b1382df4aebf49e04b429aaac4d9929", TimeSpan.FromDays(400));
        Assert.Null(update.Signer);
        Assert.Contains("check that chains[].l1 is synced", problem!.Text, StringComparison.Ordinal);
    }

    private async Task<(SignerUpdate, CallProblem?)> ReadAsync(string slot, TimeSpan age)
    {
        long timestamp = (TimeProvider.System.GetUtcNow() - age).ToUnixTimeSeconds();
        byte[] head = Encoding.UTF8.GetBytes($$"""{"number":"0x2a","timestamp":"0x{{timestamp:x}}"}""");
        await using RpcEndpoint l1 = new(1, _ => head)
        {
            Method = method => method == "eth_getStorageAt" ? $"\"result\":\"{slot}\"" : null,
            OnRequest = request => _lastRequest = request.GetRawText(),
        };
        using JsonRpcClient client = new(PatientTime.Instance);
        return await L1SignerReader.ReadAsync(
            client, l1.Url, default, PatientTime.Instance, TestContext.Current.CancellationToken);
    }
}
