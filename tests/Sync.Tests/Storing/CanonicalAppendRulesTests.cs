using OpSync.Codec.Primitives;
using OpSync.Sync.Storing;
using static OpSync.Model.TrustRank;

namespace OpSync.Sync.Tests.Storing;

/// <summary>The store tests use these rules as their model, so the rules are checked against explicit values here.</summary>
/// <remarks>The chain is a, b, c. Block b is appended, and x is any other block.</remarks>
public sealed class CanonicalAppendRulesTests
{
    [Theory]
    [InlineData(null, None, null, None, true)]
    [InlineData('a', Signed, 'b', Signed, true)]
    [InlineData('x', Signed, null, None, false)]   // a different parent is canonical
    [InlineData(null, None, 'x', Signed, false)]   // a child of a different block is canonical
    [InlineData('a', Finalized, 'x', Safe, false)]
    [InlineData('x', Caller, 'x', Caller, true)]   // non-canonical neighbors do not conflict
    [InlineData('x', Doubted, 'x', Doubted, true)]
    [InlineData('x', None, 'x', None, true)]
    [InlineData('a', Caller, null, None, true)]
    [InlineData('a', Doubted, null, None, false)]   // a child of a doubted block is doubted
    [InlineData('a', None, null, None, false)]   // so is a child of a rejected block
    public void Appended_block_is_doubted_if_a_canonical_neighbor_conflicts_or_its_parent_is_distrusted(
        char? below, TrustRank belowRank, char? parentOfAbove, TrustRank aboveRank, bool fits)
    {
        CanonicalRow? lower = Row(below, 'z', belowRank);
        CanonicalRow? upper = parentOfAbove is { } parent ? Row('c', parent, aboveRank) : null;

        Assert.Equal(
            fits ? new Placement(true, Safe, null, null) : new Placement(true, Doubted, Hash('b'), null),
            CanonicalAppendRules.Place(Hash('b'), Hash('a'), Safe, null, lower, upper));
        Assert.Equal(
            new Placement(true, Caller, null, null),
            CanonicalAppendRules.Place(Hash('b'), Hash('a'), Caller, null, lower, upper));
    }

    [Theory]
    [InlineData('b', Signed, Safe, true, true, Safe, null, null)]   // a rank rises
    [InlineData('b', Safe, Signed, true, false, Safe, null, null)]   // and never falls
    [InlineData('b', Signed, Signed, true, false, Signed, null, null)]
    [InlineData('b', Doubted, Signed, true, true, Signed, null, null)]
    [InlineData('b', Caller, Signed, false, true, Doubted, 'b', null)]
    [InlineData('b', Doubted, Safe, false, false, Doubted, 'b', null)]
    [InlineData('b', Signed, Safe, false, false, Signed, null, null)]   // a canonical block stays canonical
    [InlineData('b', None, Finalized, true, false, None, 'b', null)]   // a rejected block stays rejected
    [InlineData('x', Signed, Finalized, true, false, Signed, 'x', null)]   // an append never replaces a canonical block
    [InlineData('x', Caller, Caller, true, false, Caller, 'x', null)]
    [InlineData('x', Caller, Signed, true, true, Signed, null, 'x')]
    [InlineData('x', None, Caller, true, true, Caller, null, 'x')]
    [InlineData('x', Caller, Signed, false, true, Doubted, 'b', 'x')]
    [InlineData('x', Doubted, Safe, false, false, Doubted, 'x', null)]
    public void Append_at_an_occupied_height_may_raise_the_rank_but_never_replaces_a_canonical_block(
        char stands, TrustRank has, TrustRank asked, bool fits, bool changes, TrustRank rank, char? conflict, char? replaced) =>
        Assert.Equal(
            new Placement(changes, rank, HashOrNull(conflict), HashOrNull(replaced)),
            CanonicalAppendRules.Place(
                Hash('b'), Hash('a'), asked, Row(stands, 'a', has), Row(fits ? 'a' : 'x', 'z', Signed), null));

    private static CanonicalRow? Row(char? name, char parent, TrustRank rank) =>
        name is { } known ? new CanonicalRow(Hash(known), Hash(parent), rank) : null;

    private static Hash32? HashOrNull(char? name) => name is { } known ? Hash(known) : null;

    private static Hash32 Hash(char name) => new(Enumerable.Repeat((byte)name, Hash32.Size).ToArray());
}
