using OpSync.Modules.Heads.ForkChoice;

namespace OpSync.Sync.Tests.Modules.Heads.ForkChoice;

public sealed class HeadStoreTests
{
    private const string Inbox = "4200000000000000000000000000000000000022", Other = "4200000000000000000000000000000000000023";

    [Theory]
    [InlineData(Other, Inbox, true)]
    [InlineData(Inbox, Other, false)]
    public void Transaction_has_an_executing_message_only_if_its_access_list_names_the_inbox(
        string recipient, string listed, bool expected)
    {
        // EIP-1559: chain id, nonce, two fees, gas, recipient, value, input, an access list of two entries, and the signature.
        byte[] transaction = Convert.FromHexString($"02f84e0a8001010194{recipient}8080eed694{Other}c0d694{listed}c0800101");
        Assert.Equal(expected, HeadStore.HasExecutingMessage(transaction));
    }
}
