using OpSync.Codec.Primitives;
using SQLitePCL;

namespace OpSync.Storage.Sqlite;

/// <summary>A row of <c>runs</c>: linked canonical blocks of one rank.</summary>
/// <param name="Parent">Hash below the first block.</param>
/// <param name="Hash">Hash of the last block.</param>
internal readonly record struct Run(ulong First, ulong Last, long Rank, Hash32 Parent, Hash32 Hash)
{
    /// <summary>True if another run starts directly above this one, links to it, and has the same rank.</summary>
    public bool IsFollowedBy(in Run next) => next.First == Last + 1 && next.Parent == Hash && next.Rank == Rank;

    public static Run Read(Statement row) => new(row.UInt64(0), row.UInt64(1), row.Int64(2), row.Hash(3), row.Hash(4));

    /// <summary>Creates the exception for an inconsistent index.</summary>
    public static SqliteStoreException WithoutRow(Database database, ulong number) =>
        new($"{database.File}: height {number} belongs to a run and has no row.", raw.SQLITE_CORRUPT);
}
