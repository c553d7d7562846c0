using System.Buffers;
using System.Text.Json;
using OpSync.Codec.Json;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Codec.Receipts;
using OpSync.Codec.Tests.OpStack;
using OpSync.Codec.Transactions;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Codec.Tests.Transactions;

public class TransactionTests
{
    private const int MutationsPerTransaction = 400;
    private const int LongRounds = 25;

    public static TheoryData<string> Blocks => RealBlock.Names;

    [Theory]
    [MemberData(nameof(Blocks))]
    public void Every_transaction_of_a_real_block_is_written_back_to_the_same_bytes(string name)
    {
        RealBlock block = RealBlock.Load(name);
        ExecutionPayloadView.Read(block.Ssz, block.Version, out ExecutionPayloadView payload);
        for (int i = 0; i < payload.Transactions.Count; i++)
        {
            ReadOnlySpan<byte> bytes = payload.Transactions[i];
            Assert.True(TransactionView.TryRead(bytes, out TransactionView view));
            Assert.Equal(bytes, TransactionText.Again(bytes));
            Assert.True(view.TryGetSender(out _));
        }
    }

    [Fact]
    public void Senders_and_hashes_match_execution_clients()
    {
        int compared = 0;
        foreach (string file in Directory.GetFiles(RpcFolder))
        {
            RealBlock block = RealBlock.Load(Path.GetFileName(file).Split('.')[0]);
            using JsonDocument json = JsonDocument.Parse(File.ReadAllBytes(file));
            ExecutionPayloadView.Read(block.Ssz, block.Version, out ExecutionPayloadView payload);
            int i = 0;
            foreach (JsonElement expected in json.RootElement.GetProperty("result").GetProperty("transactions").EnumerateArray())
            {
                TransactionView.TryRead(payload.Transactions[i++], out TransactionView view);
                Assert.Equal(RealBlock.Text(expected, "hash"), view.ComputeHash().ToString());
                Assert.True(view.TryGetSender(out Address sender));
                Assert.Equal(RealBlock.AddressOf(expected, "from"), sender);
                compared++;
            }

            Assert.Equal(payload.Transactions.Count, i);
        }

        Assert.True(compared >= 90, $"{compared} transactions were compared.");
    }

    [Fact]
    public void Transactions_of_every_type_that_viem_signed_are_read_and_written()
    {
        HashSet<TransactionType> types = [];
        foreach (JsonElement vector in Vectors())
        {
            byte[] raw = RealBlock.Bytes(RealBlock.Text(vector, "raw"));
            Assert.True(TransactionView.TryRead(raw, out TransactionView view));
            Assert.Equal(RealBlock.Text(vector, "hash"), view.ComputeHash().ToString());
            Assert.True(view.TryGetSender(out Address sender));
            Assert.Equal(RealBlock.AddressOf(vector, "from"), sender);
            Assert.Equal(raw, TransactionText.Again(raw));
            types.Add(view.Type);
        }

        Assert.Equal(
            [TransactionType.Legacy, TransactionType.AccessList, TransactionType.DynamicFee, TransactionType.SetCode],
            types.Order());
    }

    /// <summary>The example in EIP-155.</summary>
    [Fact]
    public void Eip_155_example_is_reproduced()
    {
        byte[] raw = RealBlock.Bytes(
            "0xf86c098504a817c800825208943535353535353535353535353535353535353535880de0b6b3a76400008025a0"
            + "28ef61340bd939bc2195fe537567866003e1a15d3c71ff63e1590620aa636276a067cbe9d8997f761aecb703304b3800ccf555c9f3dc64214b297fb1966a3b6d83");
        Assert.True(TransactionView.TryRead(raw, out TransactionView view));
        Assert.Equal("0xdaf5a779ae972f972197303d7b574746c7ef83eadac0f2791ad23db92e4c8e53", view.ComputeSigningHash().ToString());
        Assert.Equal(1ul, view.ChainId);
        Assert.Equal(9ul, view.Nonce);
        Assert.Equal(20_000_000_000ul, view.GasPrice);
        Assert.Equal(1_000_000_000_000_000_000ul, view.Value);
        Assert.True(view.TryGetSender(out Address sender));
        Assert.Equal("0x9d8a62f656a8d1615c1294fd71e9cfb3e4855a4f", sender.ToString());
    }

    [Fact]
    public void Pre_EIP_155_transaction_has_a_null_chain_id_and_a_v_of_27_or_28()
    {
        byte[] raw = RealBlock.Bytes(
            RealBlock.Text(Vectors().Single(v => RealBlock.Text(v, "name") == "legacy-without-chain"), "raw"));
        TransactionView.TryRead(raw, out TransactionView view);
        Assert.Null(view.ChainId);
        Assert.True(view.V == 27 || view.V == 28);
    }

    [Fact]
    public void Contract_creation_deposit_with_a_mint_value_round_trips_through_json()
    {
        byte[] raw = TransactionText.Read("""
            {
              "type": "0x7e", "from": "0x0000000000000000000000000000000000000000",
              "mint": "0x4000000000000000300000000000000020000000000000001",
              "sourceHash": "0xaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa", "value": "0x7", "gas": "0x5208",
              "isSystemTx": true, "input": "0x010203"
            }
            """u8);
        Assert.True(TransactionView.TryRead(raw, out TransactionView view));
        Assert.Equal(new UInt256(1, 2, 3, 4), view.Mint);
        Assert.True(view.IsSystemTransaction);
        Assert.True(view.To.IsEmpty);
        Assert.Equal(raw, TransactionText.Again(raw));
    }

    [Theory]
    [InlineData("0x765de816845861e75a25fca122bb6898b8b1282a")]
    [InlineData(null)]
    public void Fee_currency_transaction_round_trips_through_bytes_and_json(string? currency)
    {
        byte[] raw = Convert.FromHexString(
            (currency is null ? "7be9" : "7bf83d") + "82a4ec" + "07" + "03" + "19" + "8301155894" + new string('0', 40)
            + "80" + "83010203" + "c0" + (currency is null ? "80" : "94" + currency[2..]) + "01" + "05" + "06");
        Assert.True(TransactionView.TryRead(raw, out TransactionView view));
        Assert.Equal(25ul, view.MaxFeePerGas);

        ArrayBufferWriter<byte> buffer = new();
        Receipt[] receipts = [new Receipt(0x7b, true, 1, default, BaseFee: 20)];
        using (Utf8JsonWriter writer = new(buffer))
            TransactionJson.Write(writer, raw, new TransactionPosition(default, 1, 2, 9, PayloadVersion.V4, receipts), 0);
        using JsonDocument json = JsonDocument.Parse(buffer.WrittenMemory);
        Assert.Equal("0x17", json.RootElement.GetProperty("gasPrice").GetString());
        Assert.Equal(currency, json.RootElement.TryGetProperty("feeCurrency", out JsonElement named) ? named.GetString() : null);
        Assert.Null(TransactionJson.Read(json.RootElement, out byte[] again));
        Assert.Equal(raw, again);

        // Without the receipt, the base fee in another currency is unknown.
        ArrayBufferWriter<byte> partial = new();
        using (Utf8JsonWriter writer = new(partial))
            TransactionJson.Write(writer, raw, new TransactionPosition(default, 1, 2, 9, PayloadVersion.V4), 0);
        using JsonDocument withoutReceipt = JsonDocument.Parse(partial.WrittenMemory);
        Assert.Equal(currency is null, withoutReceipt.RootElement.TryGetProperty("gasPrice", out _));
    }

    [Theory]
    [InlineData("")]
    [InlineData("00c0")]
    [InlineData("03c0")]
    [InlineData("7f")]
    [InlineData("02")]
    [InlineData("02c0")]
    [InlineData("02c000")]
    [InlineData("c0")]
    [InlineData("c9808080808080808080")]                    // v is 0
    [InlineData("c980808080808022 8080")]                   // v is 34
    [InlineData("ca80808080808025808080")]                       // a tenth field
    [InlineData("c9800080808080258080")]                        // gas price is the byte 0
    [InlineData("c98080808080802580 00")]                   // s is the byte 0
    [InlineData("01cc80808080808080c180808080")]
    [InlineData("04cd8080808080808080c0c0808080")]              // set-code without a recipient
    public void Malformed_transaction_is_rejected(string hex) =>
        Assert.False(TransactionView.TryRead(Convert.FromHexString(hex.Replace(" ", "")), out _));

    [Fact]
    public void Every_truncation_of_a_transaction_is_rejected()
    {
        foreach (JsonElement vector in Vectors())
        {
            byte[] raw = RealBlock.Bytes(RealBlock.Text(vector, "raw"));
            for (int length = 0; length < raw.Length; length++)
            {
                Assert.False(TransactionView.TryRead(raw.AsSpan(0, length), out _));
            }
        }
    }

    [Fact]
    public void Mutated_transaction_is_rejected_or_round_trips()
    {
        int rounds = Environment.GetEnvironmentVariable("OPSYNC_LONG") == "1" ? LongRounds : 1;
        RealBlock block = RealBlock.Load("op-mainnet-109279675");
        List<byte[]> samples =
        [
            .. Vectors().Select(v => RealBlock.Bytes(RealBlock.Text(v, "raw"))),
            .. block.Payload.Transactions.Select(t => t.ToArray())
        ];
        int accepted = 0;
        foreach (byte[] sample in samples)
        {
            Mutator mutator = new(7, sample.Length);
            for (int i = 0; i < rounds * MutationsPerTransaction; i++)
            {
                byte[] changed = mutator.Next(sample);
                if (!TransactionView.TryRead(changed, out _)) continue;
                Assert.Equal(changed, TransactionText.Again(changed));
                accepted++;
            }
        }

        Assert.True(accepted > 100, $"Only {accepted} changed transactions were accepted: nothing was tested.");
    }

    private static string RpcFolder { get; } = RepositoryRoot.Combine("tests", "Vectors", "real-blocks", "rpc");

    private static JsonElement[] Vectors()
    {
        using JsonDocument document = JsonDocument.Parse(
            File.ReadAllBytes(RepositoryRoot.Combine("tests", "Vectors", "transactions", "viem.json")));
        return [.. document.RootElement.EnumerateArray().Select(e => e.Clone())];
    }
}
