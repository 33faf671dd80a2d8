import * as keys from "./keys.ts";
import * as locks from "./locks.ts";
import * as queues from "./queues.ts";
import * as schedules from "./schedules.ts";
import { type ClientOptions, Session } from "./session.ts";
import * as streams from "./streams.ts";
import * as topics from "./topics.ts";
import * as transactions from "./transactions.ts";
import * as watches from "./watches.ts";
import * as workers from "./workers.ts";

/** A client of one cluster. All durations are seconds. */
export class Client {
  /** @internal Not part of the stable interface. */
  readonly session: Session;

  /** `gateways` is one URL or several, in the order of preference. */
  constructor(gateways: string | readonly string[], options: ClientOptions = {}) {
    this.session = new Session(gateways, options);
  }

  /** Returns unfinished jobs to their queues, stops renewing locks, and aborts all requests. An aborted write may take effect. */
  close(): Promise<void> {
    return this.session.close();
  }

  readonly get = keys.get;
  readonly put = keys.put;
  readonly delete = keys.deleteKey;
  readonly compareAndSet = keys.compareAndSet;
  readonly update = keys.update;
  readonly increment = keys.increment;
  readonly touch = keys.touch;
  readonly deletePrefix = keys.deletePrefix;
  readonly scan = keys.scan;
  readonly getMany = keys.getMany;
  readonly writeMany = keys.writeMany;

  readonly watch = watches.watch;
  readonly watchKey = watches.watchKey;
  readonly snapshots = watches.snapshots;

  readonly transact = transactions.transact;
  readonly transactWith = transactions.transactWith;

  readonly lock = locks.lock;
  readonly lockOwner = locks.lockOwner;
  readonly watchLock = locks.watchLock;

  readonly createTopic = topics.createTopic;
  readonly describeTopic = topics.describeTopic;
  readonly deleteTopic = topics.deleteTopic;
  readonly publish = topics.publish;
  readonly publishMany = topics.publishMany;
  readonly read = topics.read;
  readonly follow = topics.follow;

  readonly streamTicket = streams.streamTicket;

  readonly publishLater = schedules.publishLater;
  readonly publishManyLater = schedules.publishManyLater;
  readonly scheduled = schedules.scheduled;
  readonly cancelScheduled = schedules.cancelScheduled;
  readonly putSchedule = schedules.putSchedule;
  readonly describeSchedule = schedules.describeSchedule;
  readonly deleteSchedule = schedules.deleteSchedule;
  readonly schedules = schedules.schedules;

  readonly createQueue = queues.createQueue;
  readonly alterQueue = queues.alterQueue;
  readonly describeQueue = queues.describeQueue;
  readonly deleteQueue = queues.deleteQueue;
  readonly peek = queues.peek;
  readonly redrive = queues.redrive;
  readonly discard = queues.discard;
  readonly receive = queues.receive;
  readonly ack = queues.ack;
  readonly nack = queues.nack;
  readonly extend = queues.extend;
  readonly release = queues.release;
  readonly reject = queues.reject;

  readonly work = workers.work;
  readonly consume = workers.consume;
}
