using System.Text.Json;
using System.Text.Json.Nodes;
using OpSync.Codec.Keccak;
using OpSync.Codec.Primitives;
using OpSync.Codec.StateTrie;
using OpSync.TestKit;

namespace OpSync.Sync.Tests.Modules.State.Tries;

public class StateImportTests
{
    private static readonly Hash32 Root = ReadRoot();

    private static string[] Lines => DevnetState.Dump.TrimEnd().Split('\n');

    [Theory]
    [InlineData(int.MaxValue)]
    [InlineData(65_536)]
    [InlineData(97)]
    public void Geth_dump_produces_the_state_root_of_its_block(int pieceSize)
    {
        var (import, store, fault) = DevnetState.Import(DevnetState.Dump, Root, pieceSize);
        Assert.Null(fault);
        Assert.Equal(424, import.Accounts);
        Assert.Equal(521, import.Slots);
        Assert.True(store.ContainsKey(Root));
    }

    [Fact]
    public void Proofs_equal_those_of_geth_field_by_field()
    {
        var (_, store, _) = DevnetState.Import(DevnetState.Dump, Root);
        JsonArray expected = JsonNode.Parse(DevnetState.Proofs)!.AsArray();
        Assert.Equal(5, expected.Count);
        foreach (JsonNode? one in expected) AssertSame(one!, Prove(Root, one!, store));
    }

    [Fact]
    public void Anvil_state_produces_the_root_of_its_block_and_the_same_proofs()
    {
        string file = RepositoryRoot.Combine("tests", "Vectors", "anvil", "state.json.gz");
        JsonNode recorded = JsonNode.Parse(DevnetState.Unzip(file))!;
        Hash32 root = Hash32.Parse(recorded["block"]!["stateRoot"]!.GetValue<string>());
        var (import, store, fault) = DevnetState.Import(recorded["state"]!.ToJsonString(), root, 1_000);
        Assert.Null(fault);
        Assert.Equal((56, 248), (import.Accounts, import.Slots));
        foreach (JsonNode? one in recorded["proofs"]!.AsArray())
        {
            JsonNode proof = Prove(root, one!, store);
            if (proof["codeHash"]!.GetValue<string>() == default(Hash32).ToString())
            {
                // For a nonexistent account, anvil returns the empty hashes and an empty node; geth returns zeros and no node.
                proof["codeHash"] = StateAccount.EmptyCodeHash.ToString();
                proof["storageHash"] = StateAccount.EmptyRoot.ToString();
                proof["storageProof"]![0]!["proof"]!.AsArray().Add("0x80");
                ReadOnlyMemory<byte>[] empty = [new byte[] { 0x80 }];
                Assert.True(ProofCheck.TryVerify(StateAccount.EmptyRoot, root, empty, out ReadOnlyMemory<byte>? value));
                Assert.Null(value);
                Assert.False(ProofCheck.TryVerify(StateAccount.EmptyRoot, root, [new byte[] { 0x81 }], out _));
            }

            AssertSame(one!, proof);
        }
    }

    [Fact]
    public void Contract_code_is_stored_under_the_code_key_derived_from_its_hash()
    {
        var (_, store, _) = DevnetState.Import(DevnetState.Dump, Root);
        byte[][] codes =
        [
            .. Lines.Select(l => JsonNode.Parse(l)!["code"]?.GetValue<string>()).Where(c => c?.Length > 2)
                .Select(c => Convert.FromHexString(c![2..])),
        ];
        Assert.NotEmpty(codes);
        Assert.All(codes, c => Assert.Equal(c, store[StateAccount.CodeKey(Keccak256.Hash(c))]));
    }

    [Fact]
    public void Addresses_and_storage_keys_are_stored_under_their_hashes()
    {
        var (_, store, _) = DevnetState.Import(DevnetState.Dump, Root);
        JsonObject[] accounts = [.. Lines.Skip(1).Select(l => JsonNode.Parse(l)!.AsObject())];
        byte[][] preimages =
        [
            .. accounts.Select(a => Bytes(a["address"]!.GetValue<string>()).ToArray()),
            .. accounts.SelectMany(a => a["storage"]?.AsObject().Select(s => Bytes(s.Key).ToArray()) ?? []),
        ];
        Assert.Equal(424 + 521, preimages.Length);
        Assert.All(preimages, p => Assert.Equal(p, store[Keccak256.Hash(p)]));
    }

    [Fact]
    public void Unsorted_accounts_are_accepted_unless_the_dump_is_too_large()
    {
        string[] shuffled = [.. Lines];
        Seeds.Create(1).Shuffle(shuffled.AsSpan(1));
        string dump = string.Join('\n', shuffled);
        Assert.Null(DevnetState.Import(dump, Root).Fault);
        Assert.Null(DevnetState.Import(DevnetState.Dump, Root, accountBytesMax: 290_000).Fault);
        Assert.Contains("Sort its lines by key", DevnetState.Import(dump, Root, accountBytesMax: 290_000).Fault);
    }

    [Fact]
    public void Dump_keyed_only_by_hash_produces_the_same_root()
    {
        IEnumerable<string> lines = Lines.Select(l =>
        {
            JsonObject line = JsonNode.Parse(l)!.AsObject();
            line.Remove("address");
            if (line["storage"]?.AsObject() is not { } storage) return line.ToJsonString();
            line.Remove("storage");
            line["hashedStorage"] = new JsonObject(storage.Select(s =>
                KeyValuePair.Create(Keccak256.Hash(Bytes(s.Key).Span).ToString(), (JsonNode?)s.Value!.GetValue<string>())));
            return line.ToJsonString();
        });
        string dump = string.Join('\n', lines);
        Assert.Null(DevnetState.Import(dump, Root).Fault);

        // Slots sorted by hash need no buffering.
        dump = string.Join('\n', dump.Split('\n').Select(static l => JsonNode.Parse(l)!.AsObject()).Select(static l =>
        {
            if (l["hashedStorage"]?.AsObject() is { } slots)
                l["hashedStorage"] = new JsonObject(slots.OrderBy(static s => s.Key, StringComparer.Ordinal)
                    .Select(static s => KeyValuePair.Create(s.Key, s.Value?.DeepClone())));
            return l.ToJsonString();
        }));
        Assert.Null(DevnetState.Import(dump, Root, slotBytesMax: 1 << 18).Fault);
    }

    [Fact]
    public void Single_object_dump_keyed_by_address_produces_the_same_root()
    {
        JsonObject accounts = [];
        foreach (JsonObject line in Lines.Skip(1).Select(l => JsonNode.Parse(l)!.AsObject()))
        {
            string address = line["address"]!.GetValue<string>();
            line.Remove("address");
            line["balance"] = "0x" + System.Numerics.BigInteger.Parse(line["balance"]!.GetValue<string>()).ToString("x");
            foreach (string name in new[] { "root", "codeHash", "key" }) line.Remove(name);
            accounts[address] = line;
        }

        // Anvil dumps have other sections that reuse the same property names.
        JsonObject dump = new()
        {
            ["block"] = new JsonObject { ["number"] = 1, ["accounts"] = new JsonObject { ["root"] = "?" } },
            ["accounts"] = accounts,
            ["blocks"] = new JsonArray(new JsonObject { ["header"] = new JsonObject { ["nonce"] = "0x0" } }, 7, new JsonArray()),
            ["best_block_number"] = 460,
        };
        Assert.Null(DevnetState.Import(dump.ToJsonString(), Root, 1_000).Fault);
    }

    [Theory]
    [InlineData("nocode", "--nocode")]
    [InlineData("nostorage", "--nostorage")]
    [InlineData("lost slot", "preimages")]
    [InlineData("lost account", "--incompletes")]
    [InlineData("nameless", "preimages")]
    [InlineData("other root", "another block")]
    [InlineData("cut off", "cut off")]
    [InlineData("empty", "no accounts")]
    [InlineData("bad balance", "invalid balance, account 0x4200000000000000000000000000000000000016")]
    [InlineData("wrong key", "contradicts itself")]
    [InlineData("wrong storage key", "contradicts itself")]
    [InlineData("huge storage", "do not fit")]
    public void Incomplete_or_invalid_dump_is_rejected_with_the_cause(string what, string text)
    {
        List<string> lines = [.. Lines];
        int contract = lines.FindIndex(l => l.Contains("0x4200000000000000000000000000000000000016"));
        JsonObject account = JsonNode.Parse(lines[contract])!.AsObject();
        switch (what)
        {
            case "nocode": account.Remove("code"); break;
            case "nostorage": account.Remove("storage"); break;
            case "lost slot": account["storage"] = new JsonObject { [default(Hash32).ToString()] = "01" }; break;
            case "wrong storage key":
                account.Remove("storage");
                JsonObject slot = new() { ["key"] = Root.ToString(), ["value"] = "0x1" };
                account["hashedStorage"] = new JsonObject { [Root.ToString()] = slot };
                break;
            case "nameless": account.Remove("address"); account.Remove("key"); break;
            case "wrong key": account["key"] = Root.ToString(); break;
            case "other root": lines[0] = $"{{\"root\":\"{StateAccount.EmptyRoot}\"}}"; break;
            case "bad balance":
                account.Remove("balance");
                account["balance"] = "1 ether";
                break;
        }

        lines[contract] = account.ToJsonString();
        if (what == "lost account") lines.RemoveAt(contract);
        if (what == "cut off") lines[^1] = lines[^1][..50];
        if (what == "empty") lines.RemoveRange(1, lines.Count - 1);
        int slotBytesMax = what == "huge storage" ? 1 << 18 : 64 << 20;
        string? fault = DevnetState.Import(string.Join('\n', lines), Root, slotBytesMax: slotBytesMax).Fault;
        Assert.Contains(text, fault);
    }

    private static void AssertSame(JsonNode expected, JsonNode actual) =>
        Assert.True(JsonNode.DeepEquals(expected, actual), $"{expected}\nis not\n{actual}");

    /// <summary>Builds the proof for a recorded request, and verifies the recorded proof nodes.</summary>
    private static JsonNode Prove(Hash32 root, JsonNode recorded, Dictionary<Hash32, byte[]> store)
    {
        Assert.True(Address.TryParse(recorded["address"]!.GetValue<string>(), out Address address));
        ReadOnlyMemory<byte>[] slots = [.. recorded["storageProof"]!.AsArray().Select(s => Slot(s!["key"]!.GetValue<string>()))];
        AccountProof proof = new(root, address, slots);
        Assert.True(proof.TryAdvanceAll(store));
        Assert.False(new AccountProof(root, address, slots).TryAdvanceAll(new Dictionary<Hash32, byte[]>()));
        Assert.False(new AccountProof(root, address, slots).TryAdvanceAll(new Dictionary<Hash32, byte[]> { [root] = [0xc0] }));

        ReadOnlyMemory<byte>[] nodes = [.. recorded["accountProof"]!.AsArray().Select(n => Bytes(n!.GetValue<string>()))];
        AssertProves(root, Keccak256.Hash(address.Bytes), nodes, proof.Account is not null);
        using MemoryStream json = new();
        using (Utf8JsonWriter writer = new(json)) proof.WriteTo(writer);
        return JsonNode.Parse(json.ToArray())!;
    }

    private static void AssertProves(Hash32 root, Hash32 key, ReadOnlyMemory<byte>[] nodes, bool isPresent)
    {
        Assert.True(ProofCheck.TryVerify(root, key, nodes, out ReadOnlyMemory<byte>? value));
        Assert.Equal(isPresent, value is not null);
        Assert.False(ProofCheck.TryVerify(root, key, nodes[..^1], out _));
        Assert.False(ProofCheck.TryVerify(root, key, [.. nodes, nodes[0]], out _));
        byte[] changed = nodes[^1].ToArray();
        changed[^1] ^= 1;
        Assert.False(ProofCheck.TryVerify(root, key, [.. nodes[..^1], changed], out _));
        Assert.False(ProofCheck.TryVerify(root, key, [new byte[1 << 20]], out _));
    }

    private static Hash32 ReadRoot()
    {
        using JsonDocument block = JsonDocument.Parse(DevnetBlocks.Find($"0x{DevnetBlocks.Last:x}")!);
        return Hash32.Parse(block.RootElement.GetProperty("stateRoot").GetString()!);
    }

    private static ReadOnlyMemory<byte> Slot(string key) => Bytes(key.Length % 2 == 0 ? key : key.Replace("0x", "0x0"));

    private static ReadOnlyMemory<byte> Bytes(string hex) => Convert.FromHexString(hex[2..]);
}
