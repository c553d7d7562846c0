-- Two writers of one chain take turns where they decide which blocks are canonical: each sees what the other has written below and
-- above its own, so that two neighbours always link. Rows of opsync_canonical come first, this lock second.
-- All writers of the chain wait for whoever has it. So one that freezes or loses its network keeps it no longer than a cluster
-- takes to give up a silo. If it lives, it repeats its transaction.
CREATE FUNCTION opsync_lock_chain(chain bigint) RETURNS void LANGUAGE sql SET search_path FROM CURRENT AS $body$
  SELECT set_config('idle_in_transaction_session_timeout', '5s', true);
  SELECT pg_advisory_xact_lock('opsync_chains'::regclass::oid::integer, hashint8(chain))
$body$;

-- For silos of an older version, which do not ask for it.
CREATE FUNCTION opsync_lock_inserted() RETURNS trigger LANGUAGE plpgsql SET search_path FROM CURRENT AS $body$
BEGIN
  PERFORM opsync_lock_chain(chain_id) FROM (SELECT DISTINCT chain_id FROM changed ORDER BY chain_id) c;
  RETURN NULL;
END $body$;

CREATE TRIGGER opsync_locked AFTER INSERT ON opsync_canonical
  REFERENCING NEW TABLE AS changed FOR EACH STATEMENT EXECUTE FUNCTION opsync_lock_inserted();

-- The size of a page is what its blocks have, whoever writes it down: what its tables take on the disk does not fall when blocks
-- are deleted, and whoever deletes by that never ends. Sizes from before are counted anew when somebody decides by them.
ALTER TABLE opsync_pages ADD COLUMN counted boolean NOT NULL DEFAULT false;

CREATE FUNCTION opsync_page_bytes(chain bigint, page bigint) RETURNS bigint LANGUAGE sql SET search_path FROM CURRENT AS $body$
  SELECT coalesce(sum(length), 0)::bigint FROM opsync_canonical
  WHERE chain_id = $1 AND number >= $2 * (SELECT page_length FROM opsync_chains WHERE chain_id = $1)
    AND number <= least(($2 + 1)::numeric * (SELECT page_length FROM opsync_chains WHERE chain_id = $1) - 1, 9223372036854775807)::bigint
$body$;

CREATE FUNCTION opsync_count_page() RETURNS trigger LANGUAGE plpgsql SET search_path FROM CURRENT AS $body$
BEGIN
  NEW.bytes = opsync_page_bytes(NEW.chain_id, NEW.page);
  NEW.counted = true;
  RETURN NEW;
END $body$;

CREATE TRIGGER opsync_counted BEFORE UPDATE OF bytes ON opsync_pages
  FOR EACH ROW EXECUTE FUNCTION opsync_count_page();
